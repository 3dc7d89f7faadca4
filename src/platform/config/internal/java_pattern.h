// Whether a text is a regular expression for Java, as far as its brackets, quantifiers and escapes
// tell: what Kafka would not store is not stored here either. Names of groups and of classes of
// characters are not looked at. Pure; any loop. Source: java.util.regex.Pattern.
#pragma once

#include <string_view>

namespace moldau::config::internal {

[[nodiscard]] bool is_java_pattern(std::string_view text);

}  // namespace moldau::config::internal
