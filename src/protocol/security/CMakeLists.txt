add_module(security DEPS base wire PRIVATE_LIBS dep::boost_url dep::crypto dep::re2)
