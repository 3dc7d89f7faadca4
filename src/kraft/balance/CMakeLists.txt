add_module(balance DEPS base config)
