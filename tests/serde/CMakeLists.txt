add_executable(serde_driver EXCLUDE_FROM_ALL serde_driver.cc)
link_modules(serde_driver PRIVATE base serde)
use_pch(serde_driver)
