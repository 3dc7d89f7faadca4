add_module(logformat DEPS base security PRIVATE_LIBS dep::protobuf)
