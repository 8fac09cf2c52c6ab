"""The bank of the examples behind FastAPI: on the blocking client, replicated at import, and on asyncio."""
import edgeraft
from bank import Bank
from fastapi import FastAPI

preloaded = FastAPI()
bank = edgeraft.connect(timeout=120).replicate("bank", Bank())


@preloaded.post("/{name}")
def deposit(name: str):
    return bank.deposit(name, 1)


awaiting = FastAPI()


@awaiting.on_event("startup")
async def start():
    awaiting.state.bank = await edgeraft.connect_async(timeout=120).replicate("bank", Bank())


@awaiting.post("/{name}")
async def deposit_awaiting(name: str):
    return await awaiting.state.bank.deposit(name, 1)
