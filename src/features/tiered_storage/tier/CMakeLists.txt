add_module(tier DEPS base wire record logstate)
