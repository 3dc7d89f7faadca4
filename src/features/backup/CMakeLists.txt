add_module(backup DEPS base config rt wire record security metadata storage peers raft objects tier tiering controller controller_server server coord coordinator membership replication apis links)
