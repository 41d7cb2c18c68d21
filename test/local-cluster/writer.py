# Writes files in the directory that it is given, with and without each way of syncing, and then creates `done`.
import mmap, os, sys

os.chdir(sys.argv[1])


def write(name, text, flags=0, sync=None):
    fd = os.open(name, os.O_RDWR | os.O_CREAT | os.O_APPEND | flags, 0o644)
    os.write(fd, text.encode())
    if sync:
        sync(fd)
    os.close(fd)


def sync_directory(name):
    os.fsync(os.open(name, os.O_RDONLY))


def through_memory(name, flush):
    write(name, "old", sync=os.fsync)
    with open(name, "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:] = b"new"
        if flush:
            memory.flush()


def replace(directory, is_synced):
    os.mkdir(directory)
    write(f"{directory}/file", "old", sync=os.fsync)
    write(f"{directory}/removed", "old", sync=os.fsync)
    write(f"{directory}/next", "new", sync=os.fsync)
    os.rename(f"{directory}/next", f"{directory}/file")
    os.remove(f"{directory}/removed")
    write(f"{directory}/created", "new")
    if is_synced:
        sync_directory(directory)


write("fsync", "kept", sync=os.fsync)
write("fsync", " and lost")
write("fdatasync", "kept", sync=os.fdatasync)
write("o_sync", "kept", os.O_SYNC)
write("o_dsync", "kept", os.O_DSYNC)
through_memory("msync", True)
through_memory("mmap", False)
write("truncated", "kept", sync=os.fsync)
os.truncate("truncated", 1)
replace("synced", True)
replace("unsynced", False)
for sync in os.fdatasync, os.fsync:
    write(f"before_{sync.__name__}", "kept", sync=os.fsync)
    os.rename(f"before_{sync.__name__}", f"after_{sync.__name__}")
    write(f"after_{sync.__name__}", "", sync=sync)
write("done", "")
