add_module(tier_host DEPS base config rt wire metadata objects tier tiering peers replication apis)
