add_module(audit DEPS base config rt wire record metadata client peers server replication apis)
