add_module(serde PARTS avro protobuf json_schema DEPS base pattern PRIVATE_LIBS dep::protobuf)
