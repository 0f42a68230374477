"""A link to a node that the cases of python.test.ts can cut."""

import contextlib
import socket
import threading
from urllib.parse import urlsplit


class Cable:
    """A relay to a node. While it is cut, all bytes vanish, and neither side learns of it."""

    def __init__(self, endpoint: str) -> None:
        self.is_cut = False
        self._far = ("127.0.0.1", urlsplit(endpoint).port)
        self._server = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            near, far = self._server.accept()[0], socket.create_connection(self._far)
            for ends in ((near, far), (far, near)):
                threading.Thread(target=self._relay, args=ends, daemon=True).start()

    def _relay(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if not self.is_cut:
                    sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
