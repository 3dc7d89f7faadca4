add_module(eraser DEPS base rt wire record serde client erasure)
