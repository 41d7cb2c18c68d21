# A long-lived client that keeps a set as the children of ZooKeeper's root, by the wire protocol.
import json, socket, struct, sys

CREATE, GET_CHILDREN, ALL_PERMISSIONS = 1, 8, 31


def text(value):
    return struct.pack(">i", len(value)) + value.encode()


def exchange(stream, packet):
    stream.write(struct.pack(">i", len(packet)) + packet)
    stream.flush()
    return stream.read(struct.unpack(">i", stream.read(4))[0])


def call(address, opcode, body):
    host, port = address.split(":")
    with socket.create_connection((host, port), 5) as connection, connection.makefile("rwb") as stream:
        exchange(stream, struct.pack(">iqiq", 0, 0, 10000, 0) + text("\0" * 16))
        reply = exchange(stream, struct.pack(">ii", 1, opcode) + body)
    _, _, error = struct.unpack_from(">iqi", reply)
    if error:
        raise OSError(f"error {error}")
    return reply[16:]


def write(request):
    acl = struct.pack(">ii", 1, ALL_PERMISSIONS) + text("world") + text("anyone")
    call(request["address"], CREATE, text("/" + request["value"]) + text("") + acl + struct.pack(">i", 0))
    return {}


def read(request):
    rest, names = call(request["address"], GET_CHILDREN, text("/") + b"\0")[4:], []
    while rest:
        end = 4 + struct.unpack_from(">i", rest)[0]
        names.append(rest[4:end].decode())
        rest = rest[end:]
    return {"result": [name for name in names if name != "zookeeper"]}


for request in map(json.loads, sys.stdin):
    try:
        reply = {"outcome": "ok", **(write if request["op"] == "write" else read)(request)}
    except (OSError, struct.error) as error:
        reply = {"outcome": "unknown", "error": str(error)}
    print(json.dumps({"id": request["id"], **reply}), flush=True)
