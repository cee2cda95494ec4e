"""A chat client that survives a failover, with only the standard library.

Copy this file into your program. examples/docs/howto/other-languages.md
explains its rules.
"""

import http.client
import itertools
import json
import logging
import random
import secrets
import time
import urllib.error
import urllib.parse
import urllib.request

# All times are in seconds.
CALL_TIMEOUT = 60  # for the retries of a call
MIN_TIMEOUT, MAX_TIMEOUT = 2, 30  # for the response of one node
MAX_SILENCE = 7  # an idle stream has a heartbeat every five seconds
MIN_BACKOFF, MAX_BACKOFF = 0.25, 5  # unless the node asks for more

# A call is retried after these reasons; see examples/docs/reference/errors.md.
TEMPORARY_REASONS = {
    "CLOSED",
    "DIVERGED",
    "DRAINING",
    "FAULT",
    "NODE_REMOVED",
    "NO_LEADER",
    "NO_TOKEN",
    "OVERLOADED",
    "RATE_LIMITED",
    "SLOW_DOWN",
    "STREAM_EXPIRED",
    "UNKNOWN_OUTCOME",
}

log = logging.getLogger("chat")


class Rejected(Exception):
    """An error that no retry cures. Its reason is a word such as NAME_TAKEN.

    If the application has rejected the call, details can contain its own "reason"
    and "metadata", and delay is the time in seconds that it asks the user to wait.
    """

    def __init__(self, reason: str, message: str, details: dict, delay: float):
        super().__init__(f"{reason}: {message}")
        self.reason = reason
        self.details = details
        self.delay = delay


class _Temporary(Exception):
    """An error after which the client waits for a delay, and retries."""

    def __init__(self, message, delay):
        super().__init__(message)
        self.delay = delay


# OSError includes timeouts and broken connections.
_RETRYABLE = (_Temporary, OSError, http.client.HTTPException)


class Client:
    """Calls the nodes at URLs such as http://localhost:8001/chat.

    Several threads may share a client.
    """

    def __init__(self, urls, token=None):
        if not urls:
            raise ValueError("the client needs the URL of at least one node")
        self.urls = [url.rstrip("/") for url in urls]
        self.token = token
        self._preferred = self.urls[0]  # has served the last call
        self._timeout = MIN_TIMEOUT  # of all calls and streams

    def call(self, method, **fields):
        """Calls a method, such as "raftchat.v1.MessageService/Send".

        Pass operationId=operation_id() if the request has that field. Otherwise
        a retry can repeat the change. Returns the response, or raises Rejected
        or TimeoutError. After a TimeoutError, the change may have taken effect.
        """
        body = json.dumps(fields).encode()
        deadline = time.monotonic() + CALL_TIMEOUT

        for failures, url in enumerate(self._cycle_urls()):
            try:
                with self._open(f"{url}/{method}", body, failures) as response:
                    self._preferred = url
                    return json.load(response)
            except _RETRYABLE as error:
                delay = self._retry_delay(error, failures)
                if time.monotonic() + delay > deadline:
                    raise TimeoutError(f"{method}: {error}") from error
                _back_off(url, error, delay)

    def events(self, cursor=""):
        """Yields (cursor, event) for each event after a cursor.

        Without a cursor, the stream begins with a heartbeat at the present. The
        event of a heartbeat is empty. The stream ends only by raising Rejected.
        """
        failures = 0  # since the last event
        for url in self._cycle_urls():
            query = urllib.parse.urlencode({"cursor": cursor})
            try:
                with self._open(f"{url}/events?{query}", None, failures) as stream:
                    stream.fp.raw._sock.settimeout(MAX_SILENCE)  # urllib has no public way
                    for fields in _parse_events(stream):
                        if "id" in fields:
                            failures = 0
                            cursor = fields["id"]
                            yield cursor, json.loads(fields.get("data", "{}"))

                # If the cause is permanent, the next node rejects the stream.
                raise ConnectionError("the stream has ended")
            except (*_RETRYABLE, Rejected) as error:
                # LIMIT may pass, because the node may still count broken streams.
                if isinstance(error, Rejected) and error.reason != "LIMIT":
                    raise
                _back_off(url, error, self._retry_delay(error, failures))
                failures += 1

    def _cycle_urls(self):
        first = self.urls.index(self._preferred)
        return itertools.cycle(self.urls[first:] + self.urls[:first])

    def _retry_delay(self, error, failures):
        rounds = min(failures // len(self.urls), 10)
        backoff = min(MIN_BACKOFF * 2**rounds, MAX_BACKOFF) * random.uniform(0.5, 1)
        return max(backoff, getattr(error, "delay", 0) * random.uniform(1, 1.5))

    def _open(self, url, body, failures):
        request = urllib.request.Request(url, body)
        if self.token:
            request.add_header("Authorization", f"Bearer {self.token}")
        if body:
            request.add_header("Content-Type", "application/json")
            # This node may lag behind the node of the stream or of the last call.
            request.add_header("Chat-Consistency", "linearizable")

        # A node may be frozen, so each gets a short attempt before any gets a long one.
        limit = MAX_SILENCE if failures < len(self.urls) else MAX_TIMEOUT
        start = time.monotonic()
        try:
            response = urllib.request.urlopen(request, timeout=min(self._timeout, limit))
            self._timeout = max(self._timeout / 2, MIN_TIMEOUT)
            return response
        except urllib.error.HTTPError as response:
            with response:
                raise _parse_error(response) from None
        finally:  # the next attempt gets at least twice the time of this one
            waited = time.monotonic() - start
            self._timeout = min(max(self._timeout, 2 * waited), MAX_TIMEOUT)


def operation_id():
    """Returns a new ULID: 48 bits of time and 80 random bits, in base 32."""
    alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
    milliseconds = int(time.time() * 1000)
    number = (milliseconds << 80) | secrets.randbits(80)
    return "".join(alphabet[(number >> shift) & 31] for shift in range(125, -1, -5))


def _parse_events(stream):
    """Yields the fields of each complete server-sent event."""
    fields = {}
    for line in stream:
        if line == b"\n":
            yield fields
            fields = {}
        elif line.endswith(b"\n"):  # a broken stream can end within a line
            name, _, value = line[:-1].decode().partition(": ")
            fields[name] = value


def _parse_error(response):
    """Returns the exception for a response with an HTTP error."""
    try:
        status = json.load(response)
        infos = _find_details(status, "google.rpc.ErrorInfo")
        reason = {info.get("domain"): info for info in infos}["chat"]["reason"]
    except (ValueError, KeyError, TypeError):  # no reason, as in the error of a proxy
        return _Temporary(str(response), 0)

    message = status.get("message", "")
    retry = next(iter(_find_details(status, "google.rpc.RetryInfo")), {})
    delay = float(retry.get("retryDelay", "0s").rstrip("s"))
    if reason in TEMPORARY_REASONS:
        return _Temporary(f"{reason}: {message}", delay)

    own = next((info for info in infos if info.get("domain") != "chat"), {})
    return Rejected(reason, message, own, delay)


def _find_details(status: dict, type_name: str) -> list:
    return [d.get("debug", {}) for d in status["details"] if d["type"] == type_name]


def _back_off(url, error, delay):
    log.warning("%s: %s; trying the next node", url, error)
    time.sleep(delay)
