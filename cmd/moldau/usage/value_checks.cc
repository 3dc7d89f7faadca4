#include "cmd/moldau/usage/value_checks.h"

#include <ranges>
#include <utility>

#include "base/text.h"

namespace moldau::cmd {
namespace {

template <class Fits>
CLI::Validator number_that(Fits fits, std::string what) {
  return {[fits, what = std::move(what)](std::string& text) {
            double number = 0;
            const bool good = CLI::detail::lexical_cast(text, number) && fits(number);
            return good ? std::string() : text + " is not " + what;
          },
          ""};
}

}  // namespace

CLI::Validator above_zero() {
  return number_that([](double number) { return number > 0; }, "a number above 0");
}

CLI::Validator zero_or_more() {
  return number_that([](double number) { return number >= 0; }, "a number from 0 on");
}

CLI::Validator one_of(std::map<std::string, int> numbers) {
  return {[numbers = std::move(numbers)](std::string& text) -> std::string {
            const auto found = numbers.find(text);
            if (found != numbers.end()) {
              text = std::to_string(found->second);
              return "";
            }
            return text + " is none of " + base::join(std::views::keys(numbers));
          },
          ""};
}

}  // namespace moldau::cmd
