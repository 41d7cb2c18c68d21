"""Shows, without Steppe, a race in which PostgreSQL commits a G2 cycle at `serializable`. See docs/testing/databases.md.

It starts a temporary server from the PATH, and needs gdb with the right to attach to it. gdb only delays one process, as a
busy machine would, and changes none of its data.

1. T2 reads a and writes b. T1 writes a.
2. T1 commits, and is paused on entering ReleasePredicateLocks (src/backend/storage/lmgr/predicate.c).
3. T3 begins, and reads T1's write.
4. T2 commits, and then T1 resumes.
5. T3 reads b without T2's write, and commits. If T1 resumes before T2 commits, PostgreSQL rightly aborts T3 here.

That function marks T2 as having a conflict with a committed transaction only if T1 already counts as committed. T1 then
drops the conflict, because T2 has committed. So nothing is left to abort T3.

The script produced the cycle in 3 of 3 runs on each of 12.3, 13.2, 13.23 and 18.6. Without a pause, postgres-isolation.hcl
found a cycle of this shape once in 12 runs on 13.2 (174,000 commits), and none in 10 runs on 18.6 (90,000 commits). The
server's statement log of that run fits this race, but does not prove that it was the cause.
"""
import os
from subprocess import DEVNULL, PIPE, STDOUT, Popen, run
from tempfile import TemporaryDirectory

BEGIN = "begin isolation level serializable;"


class Session:
    def __init__(self, *command: str) -> None:
        self.process = Popen(command, stdin=PIPE, stdout=PIPE, stderr=STDOUT, text=True)

    def send(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def receive(self, last: str = "done") -> str:
        """Returns the output before the line that contains `last`."""
        lines = []
        for line in self.process.stdout:
            if last in line:
                return "".join(lines).strip()
            lines.append(line)
        raise RuntimeError("".join(lines))

    def ask(self, sql: str) -> str:
        self.send(f"{sql}\n\\echo done")
        return self.receive()


def play(directory: str, resumes_first: bool) -> str:
    """T2 precedes T1 and T1 precedes T3, so T3 must not read b without T2's write."""
    t1, t2, t3 = (Session("psql", "-XAt", "-h", directory, "-U", "postgres") for _ in range(3))
    t1.ask("drop table if exists a, b; create table a as select 0 as n; create table b as select 0 as n;")
    pid = t1.ask("select pg_backend_pid();")
    t2.ask(f"{BEGIN} select n from a; update b set n = 1;")
    t1.ask(f"{BEGIN} update a set n = 1;")

    # At this function, T1's write is visible, but the conflict detection does not count T1 as committed yet.
    gdb = Session("gdb", "-nx", "-q", "-p", pid)
    gdb.send("break ReleasePredicateLocks\necho attached\\n\ncontinue")
    gdb.receive("attached")
    t1.send("commit;")
    gdb.receive("Breakpoint 1,")

    def resume() -> str:
        gdb.process.communicate("detach\n")
        return t1.ask("")

    t3.ask(BEGIN)
    a = t3.ask("select n from a;")
    end1 = resume() if resumes_first else None
    end2 = t2.ask("commit;")
    end1 = end1 or resume()
    b = t3.ask("select n from b;").splitlines()[0]
    end3 = t3.ask("commit;")
    for session in (t1, t2, t3):
        session.process.communicate()
    return f"T1: {end1}; T2: {end2}; T3: {end3}, with a = {a} and b = {b}"


with TemporaryDirectory() as directory:
    # PostgreSQL refuses to run as root.
    user = ["unshare", "--map-user=nobody"] if os.getuid() == 0 else []
    pg_ctl = [*user, "pg_ctl", "-s", "-w", "-D", f"{directory}/data"]
    run(["postgres", "--version"], check=True)
    run([*pg_ctl, "init", "-o", "-U postgres --auth=trust --no-locale --no-sync"], check=True, stdout=DEVNULL)
    run([*pg_ctl, "start", "-l", f"{directory}/log", "-o", f"-h '' -k {directory}"], check=True)
    try:
        print("T1 resumes before T2 commits.", play(directory, resumes_first=True))
        print("T1 resumes after T2 commits. ", play(directory, resumes_first=False))
    finally:
        run([*pg_ctl, "stop", "-m", "immediate"])
