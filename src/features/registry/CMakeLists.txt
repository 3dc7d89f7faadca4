add_module(registry DEPS base security metadata serde)
