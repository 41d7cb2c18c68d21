import * as fs from "node:fs";
import { basename, dirname } from "node:path";
import { type Entry, type Inode, O_PATH } from "../inodes.ts";
import { LossyDisk } from "../lossy-disk.ts";
import { make } from "./ext4.ts";
import type { Step } from "./sequence.ts";

/** A disk that can lose unsynced writes, over a temporary directory. It is called directly, and not through FUSE. */
export class UnmountedDisk implements Disposable {
  readonly root: string = fs.mkdtempSync("/dev/shm/steppe-disk-");
  readonly disk: LossyDisk = new LossyDisk(
    { machine: "m", path: this.root, prefix: "/data", isNode: false },
    fs.openSync(this.root, O_PATH),
  );

  entry(path: string): Entry {
    return { directory: this.inode(dirname(path)), name: basename(path) };
  }

  inode(path: string): Inode {
    return path === "." ? this.disk.inodes.get(1) : this.disk.inodes.lookUp(this.entry(path))[0];
  }

  play(step: Step): unknown {
    const [{ disk }, { path }] = [this, step];
    switch (step.call) {
      case "create":
      case "mkdir":
        return disk.create(this.entry(path), (file) => make(file, step));
      case "write":
        return disk.write(this.inode(path), step.at, Buffer.alloc(step.length, step.byte));
      case "truncate":
        return disk.truncate(this.inode(path), step.size);
      case "link":
        return disk.link(this.inode(path), this.entry(step.to));
      case "rename":
        return disk.rename(this.entry(path), this.entry(step.to));
      case "remove":
        return disk.remove(this.entry(path));
      default:
        return disk.sync(this.inode(path), step.call);
    }
  }

  [Symbol.dispose](): void {
    for (const fd of this.disk.inodes.all.flatMap((it) => [it.fd, it.dataFd])) if (fd !== undefined) fs.closeSync(fd);
    fs.rmSync(this.root, { recursive: true });
  }
}
