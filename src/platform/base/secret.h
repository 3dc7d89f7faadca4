// A password, a token or a private key. It has no formatter, no stream operator and no conversion
// to text, so a log line or a message that names one does not compile. reveal() marks each place
// where the text is used. Any text converts to it: hiding is always safe. A value; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace moldau::base {

// What is shown in place of a secret.
inline constexpr std::string_view kHidden = "[hidden]";

class Secret {
 public:
  Secret() = default;
  Secret(std::string text) : text_(std::move(text)) {}
  Secret(const char* text) : text_(text) {}

  [[nodiscard]] const std::string& reveal() const [[clang::lifetimebound]] { return text_; }
  [[nodiscard]] bool empty() const { return text_.empty(); }

  // For settings. What a client claims is checked with security::same_secret().
  friend bool operator==(const Secret&, const Secret&) = default;

 private:
  std::string text_;
};

[[nodiscard]] inline std::optional<std::string> reveal(const std::optional<Secret>& secret) {
  return secret ? std::optional(secret->reveal()) : std::nullopt;
}

}  // namespace moldau::base
