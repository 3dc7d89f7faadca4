// Bytes of records as text. A terminal obeys control characters that it is sent: a record could
// move its cursor, change its title or type for the user, so none reaches one as it is. Also JSON
// strings, which consume prints by the million.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace moldau::cmd {

enum class Escape : std::uint8_t {
  kNone,      // every byte as it is
  kTerminal,  // control characters but line ends and tabs, and what is not UTF-8, as \xHH
  kLine,      // line ends and tabs too: the text stays on one line
  kAll,       // the backslash as well: a record is one line and reads one way only
};

void append_escaped(std::string_view text, Escape escape, std::string& out);

// For a terminal, on one line: what others chose as a name, for example a client's.
[[nodiscard]] std::string escaped(std::string_view text);

// The same, but backslashes stay: for values, and for text that may be escaped already.
[[nodiscard]] std::string printable(std::string_view text);

// In quotes. What is not UTF-8 becomes U+FFFD. Control characters above ASCII are escaped too.
void append_json_string(std::string_view text, std::string& out);

}  // namespace moldau::cmd
