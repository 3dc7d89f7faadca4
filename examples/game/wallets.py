"""Opens an empty wallet for each new player, and prints all wallets.

usage: wallets.py DATABASE [PLAYER...]
"""

import contextlib
import sqlite3
import sys

with contextlib.closing(sqlite3.connect(sys.argv[1])) as wallets:
    wallets.execute("CREATE TABLE IF NOT EXISTS wallets (player PRIMARY KEY, coins, paid, booked)")
    for name in sys.argv[2:]:
        wallets.execute("INSERT OR IGNORE INTO wallets VALUES (?, 0, 0, -1)", [name])
    wallets.commit()
    for player, coins, paid, _ in wallets.execute("SELECT * FROM wallets ORDER BY player"):
        print(f"{player} has {coins} coins, and was paid {paid}")
