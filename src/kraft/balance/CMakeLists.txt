add_module(balance DEPS base metadata)
