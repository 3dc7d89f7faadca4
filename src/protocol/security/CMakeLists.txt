add_module(security DEPS base wire PRIVATE_LIBS dep::crypto dep::re2)
