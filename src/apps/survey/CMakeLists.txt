add_module(survey DEPS base config rt wire record metadata client apis)
