"""A handler for aiosmtpd that needs 300 ms for each email, and prints it."""

import asyncio

from aiosmtpd.handlers import Debugging


class Handler(Debugging):
    async def handle_DATA(self, server, session, envelope):
        await asyncio.sleep(0.3)
        return await super().handle_DATA(server, session, envelope)
