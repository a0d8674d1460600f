import json
import sys
from http.client import HTTPConnection
from urllib.parse import quote

host, port = sys.argv[1:]
connection = HTTPConnection(host, int(port), timeout=2)


def send(method, key, body=None):
    connection.request(method, "/kv/" + quote(key, safe=""), body)
    response = connection.getresponse()
    return response.status, response.read()


def perform(request):
    if request["f"] == "connect":
        connection.close()
        connection.connect()
        return None

    if request["f"] == "write":
        status, body = send("PUT", request["key"], json.dumps(request["value"]))
        if status == 200:
            return None
    else:
        status, body = send("GET", request["key"])
        if status == 200:
            return body.decode(errors="replace")
        if status == 404:
            return None
    raise RuntimeError(f"status {status}")


for line in sys.stdin:
    try:
        result = {"type": "ok", "value": perform(json.loads(line))}
    except Exception as error:
        # After an error, a write may or may not have happened.
        result = {"type": "info", "error": repr(error)}
    print(json.dumps(result), flush=True)
