add_module(eraser DEPS base rt wire record client erasure)
