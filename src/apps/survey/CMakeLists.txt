add_module(survey DEPS base config rt wire record security metadata client server apis balance)
