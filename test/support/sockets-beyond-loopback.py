"""Ten times a second, prints the sockets that listen beyond loopback, as `ss` shows them.

It asks the kernel first, because starting `ss` for each sample takes about 7% of a processor.
"""
import socket
import struct
import subprocess
import time

BEYOND = "not ( src 127.0.0.0/8 or src [::1] )"
LOOPBACK = {socket.AF_INET: b"\x7f", socket.AF_INET6: bytes(15) + b"\x01"}
# See sock_diag(7).
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, DUMP_REQUEST, DONE = 4, 20, 0x301, 3
LISTENING_OR_UNCONNECTED = 1 << 10 | 1 << 7
SOURCE_OFFSET = 24


def may_listen_beyond(family, protocol):
    """Also true if the kernel does not say."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        header = struct.pack("IHH8x", 72, SOCK_DIAG_BY_FAMILY, DUMP_REQUEST)
        kernel.send(header + struct.pack("BBxxI48x", family, protocol, LISTENING_OR_UNCONNECTED))
        messages = b""
        while True:
            messages = messages or kernel.recv(65536)
            length, kind = struct.unpack_from("IH", messages)
            if kind == DONE:
                return any(messages[16:20])
            if kind != SOCK_DIAG_BY_FAMILY or not messages.startswith(LOOPBACK[family], SOURCE_OFFSET):
                return True
            messages = messages[length:]


def ss(flags):
    return subprocess.check_output(["ss", flags, BEYOND], text=True)


while True:
    time.sleep(0.1)
    if any(may_listen_beyond(family, it) for family in LOOPBACK for it in (socket.IPPROTO_TCP, socket.IPPROTO_UDP)):
        found = ss("-Hlntu")
        # Naming the process reads the descriptors of all processes, and the socket may be gone by then.
        print(found and (ss("-Hlntup") or found), end="", flush=True)
