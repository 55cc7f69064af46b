"""Prints a free port of loopback, and keeps it reserved until it is ended.

The reservation is that of test/Support/TestPorts.cs: a UDP socket, which is in the way of no server.
"""
import random
import signal
import socket

while True:
    address = ('127.0.0.1', random.randrange(10_000, 22_300))
    with socket.socket(type=socket.SOCK_DGRAM) as reservation:
        try:
            reservation.bind(address)
            socket.create_server(address).close()
        except OSError:
            continue
        print('port', address[1], flush=True)
        signal.pause()
