"""A collector of traces, made of OpenTelemetry's own decoder and gRPC's server.

Prints its two ports, and then each request as one line of JSON. The first request of each protocol is refused for a
time, and each later one has one rejected span.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import grpc
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as messages
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2_grpc as service

ANSWER = messages.ExportTraceServiceResponse(partial_success={"rejected_spans": 1})
refused: set[str] = set()


def takes(protocol: str, key: object, request: Any) -> bool:
    if protocol not in refused:
        refused.add(protocol)
        return False
    print(json.dumps({"protocol": protocol, "key": key, **MessageToDict(request)}), flush=True)
    return True


class OverGrpc:
    def Export(self, request: Any, context: Any) -> Any:
        if not takes("grpc", dict(context.invocation_metadata()).get("x-key"), request):
            context.abort(grpc.StatusCode.UNAVAILABLE, "not yet")
        return ANSWER


class OverHttp(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = messages.ExportTraceServiceRequest.FromString(self.rfile.read(int(self.headers["content-length"])))
        is_right = (self.path, self.headers["content-type"]) == ("/v1/traces", "application/x-protobuf")
        is_taken = is_right and takes("http/protobuf", self.headers["x-key"], request)
        self.send_response(200 if is_taken else 503)
        self.end_headers()
        self.wfile.write(ANSWER.SerializeToString())


grpc_server = grpc.server(ThreadPoolExecutor(1))
service.add_TraceServiceServicer_to_server(OverGrpc(), grpc_server)
http_server = HTTPServer(("127.0.0.1", 0), OverHttp)
ports = {"grpc": grpc_server.add_insecure_port("127.0.0.1:0"), "http/protobuf": http_server.server_port}
grpc_server.start()
print(json.dumps(ports), flush=True)
http_server.serve_forever()
