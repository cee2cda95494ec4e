"""Sends numbered messages and prints them. The arguments are the nodes' URLs."""

import itertools
import secrets
import sys
import threading
import time

from chat import Client, operation_id

client = Client(sys.argv[1:])
name = "bob-" + secrets.token_hex(4)
password = secrets.token_hex(16)
client.call("raftchat.v1.AccountService/Register", operationId=operation_id(), name=name, password=password)
client.token = client.call("raftchat.v1.AccountService/Login", name=name, password=password)["token"]


def send_messages():
    for n in itertools.count(1):
        client.call("raftchat.v1.MessageService/Send", operationId=operation_id(), target={"user": name}, text=f"hello {n}")
        time.sleep(0.5)


events = client.events()
next(events)  # waits until the subscription has begun
threading.Thread(target=send_messages, daemon=True).start()

for cursor, event in events:
    if "message" in event:
        print(event["message"].get("text", ""), flush=True)
