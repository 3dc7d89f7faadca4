add_module(link_verify DEPS base rt wire record client links)
