add_executable(store_driver EXCLUDE_FROM_ALL store_driver.cc)
link_modules(store_driver PRIVATE base config rt io objects)
use_pch(store_driver)
