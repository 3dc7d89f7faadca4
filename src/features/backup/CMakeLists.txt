add_module(backup DEPS base config rt wire security metadata storage peers raft objects tier tiering controller controller_server server coord coordinator membership replication apis)
