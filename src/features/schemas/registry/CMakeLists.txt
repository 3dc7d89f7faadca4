add_module(registry DEPS base config wire security metadata serde)
