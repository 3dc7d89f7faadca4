// MD5, for names that other programs derive so. It protects nothing. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

namespace moldau::security {

// 16 bytes.
[[nodiscard]] std::string md5_of(std::string_view data);

}  // namespace moldau::security
