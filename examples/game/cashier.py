"""A member of the share group `cashiers`, which books payouts in an SQLite database.

usage: cashier.py BOOTSTRAP DATABASE

A payout's key is its player, and its value is `win COINS`, `double` or `cash-out`.
"""

import contextlib
import sqlite3
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer  # type: ignore[import-not-found]

CHANGES = {"win": "coins = coins + :amount", "double": "coins = coins * 2",
           "cash-out": "paid = paid + coins, coins = 0"}


def book(database: str, player: str, offset: int, payout: str) -> None:
    kind, _, amount = payout.partition(" ")
    with contextlib.closing(sqlite3.connect(f"file:{database}?mode=rw", uri=True)) as wallets:
        # A payout can come twice. The group keeps the order, so the last offset is enough to tell.
        wallets.execute(
            f"UPDATE wallets SET {CHANGES[kind]}, booked = :offset "
            "WHERE player = :player AND booked < :offset",
            {"player": player, "offset": offset, "amount": int(amount or 0)})
        wallets.commit()


def main(bootstrap: str, database: str) -> None:
    with ShareConsumer({"bootstrap.servers": bootstrap, "group.id": "cashiers",
                        "share.acknowledgement.mode": "explicit"}) as consumer:
        consumer.subscribe(["payouts"])
        while True:
            for record in consumer.poll(0.2):
                player, payout = record.key().decode(), record.value().decode()
                verdict, outcome = AcknowledgeType.ACCEPT, "booked"
                try:
                    book(database, player, record.offset(), payout)
                except sqlite3.OperationalError as error:
                    verdict, outcome = AcknowledgeType.RELEASE, f"released: {error}"
                print(f"{player} {payout}, delivery {record.delivery_count()}: {outcome}",
                      flush=True)
                consumer.acknowledge(record, verdict)


if __name__ == "__main__":
    main(*sys.argv[1:])
