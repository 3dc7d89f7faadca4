#include "base/secret.h"

#include <ostream>
#include <type_traits>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/trace.h"

namespace moldau::base {
namespace {

template <class T>
concept Streams = requires(std::ostream& out, const T& value) { out << value; };
template <class T>
concept JoinsText = requires(const std::string& text, const T& value) { text + value; };
template <class T>
constexpr bool kPrints = Streams<T> || JoinsText<T> || fmt::is_formattable<T>::value ||
                         std::is_constructible_v<std::string_view, const T&> ||
                         std::is_constructible_v<LogValue, const T&>;

TEST(Secret, DoesNotPrint) {
  static_assert(Streams<std::string> && JoinsText<std::string> && kPrints<std::string>);
  static_assert(!kPrints<Secret>);
  EXPECT_EQ(Secret("sesame").reveal(), "sesame");
  EXPECT_EQ(reveal(Secret("sesame")), "sesame");
  EXPECT_EQ(reveal(std::nullopt), std::nullopt);
}

}  // namespace
}  // namespace moldau::base
