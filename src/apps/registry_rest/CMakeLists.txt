add_module(registry_rest DEPS base rt client schema_client node http)
