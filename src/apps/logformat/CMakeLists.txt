add_module(logformat DEPS base PRIVATE_LIBS dep::protobuf)
