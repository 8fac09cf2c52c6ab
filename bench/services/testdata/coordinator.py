"""A Zigbee radio without devices at TCP port 6638: enough for Zigbee2MQTT with `adapter: zoh`.

It speaks Spinel in HDLC frames.
"""

import re
import socketserver

RESET, GET = 1, 2
VALUE_IS = b"\x06"
SEND_ON_AIR = 0x71
STATUS_OK = b"\x00\x00"
STATUS_POWER_ON = b"\x00\x70"
# The protocol version, the firmware and the type of the interface. Any number does for other properties.
PROPERTIES = {b"\x01": b"\x04\x03", b"\x02": b"LAB/1; lab; today\0", b"\x03": b"\x03"}


def pack(body):
    crc = 0xFFFF
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x8408 if crc & 1 else 0)
    body += (crc ^ 0xFFFF).to_bytes(2, "little")
    return b"~" + re.sub(b"[~}\x11\x13\xf8]", lambda m: bytes([0x7D, m[0][0] ^ 32]), body) + b"~"


def unpack(frame):
    return re.sub(b"(?s)}(.)", lambda m: bytes([m[1][0] ^ 32]), frame)[:-2]


def answer(request):
    header, command, body = request[:1], request[1], request[2:]
    if command == RESET:
        return b"\x80" + VALUE_IS + STATUS_POWER_ON
    if command == GET:
        return header + VALUE_IS + body + PROPERTIES.get(body, b"\x05")
    return header + VALUE_IS + (STATUS_OK if body[0] == SEND_ON_AIR else body)


class Radio(socketserver.BaseRequestHandler):
    def handle(self):
        rest = b""
        while data := self.request.recv(4096):
            *frames, rest = (rest + data).split(b"~")
            for frame in filter(None, frames):
                self.request.sendall(pack(answer(unpack(frame))))


socketserver.ThreadingTCPServer(("", 6638), Radio).serve_forever()
