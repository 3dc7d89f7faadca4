add_module(tier_host DEPS base config rt wire record metadata storage objects tier tiering peers replication apis)
