#include "cmd/moldau/usage/complete.h"

#include "cmd/moldau/usage/command_words.h"

namespace moldau::cmd {
namespace {

// The argument at this place; the last one may take all that follow.
const CLI::Option* argument_at(const CLI::App& command, std::size_t place) {
  const CLI::Option* last = nullptr;
  for (const CLI::Option* option : options_of(command)) {
    if (!option->get_positional()) continue;
    last = option;
    if (place == 0) return option;
    --place;
  }
  return last != nullptr && last->get_items_expected_max() > 1 ? last : nullptr;
}

// The words that an option allows stand in its type: "TEXT:{topic,group}" or "all|1|0".
std::vector<std::string> allowed_words(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  if (type.find('|') != std::string::npos) return CLI::detail::split(type, '|');
  const std::size_t open = type.find('{');
  const std::size_t close = type.find('}', open == std::string::npos ? 0 : open);
  if (open == std::string::npos || close == std::string::npos) return {};
  return CLI::detail::split(type.substr(open + 1, close - open - 1), ',');
}

// Which of the cluster's names an option or argument takes; empty for none.
std::string names_for(const CLI::App& command, const CLI::Option& option) {
  const std::string name =
      option.get_positional() ? option.get_name(true) : option.get_single_name();
  if (name == "topic" || name == "group") return name;
  if (name == "share-group") return "group";
  const CLI::App* parent = command.get_parent();
  const std::string of = parent == nullptr ? "" : parent->get_name();
  if (name == "name" && command.get_name() != "create") return of;
  if (of == "topic" && name == "config") return "topic setting";
  const bool setting = of == "config" && (name == "key" || name == "setting");
  return setting ? name : "";
}

class Words {
 public:
  explicit Words(const Completion& result) : option_(result.option), begun_(result.begun) {}
  void add(const std::string& word, const std::string& help) {
    if (!word.starts_with(begun_)) return;
    found.push_back({.word = option_ + word, .help = help.substr(0, help.find('\n'))});
  }
  std::vector<Candidate> found;

 private:
  std::string option_;
  std::string begun_;
};

}  // namespace

Completion complete(const CLI::App& app, const std::vector<std::string>& words) {
  Completion result;
  if (words.empty()) return result;
  Place place = find_place(app, {words.data(), words.size() - 1});
  const CLI::App* command = place.command;
  const CLI::Option* open = place.open;
  result.before = std::move(place.arguments);
  result.begun = words.back();
  const std::size_t equals = result.begun.find('=');
  if (open == nullptr && result.begun.starts_with("--") && equals != std::string::npos) {
    open = find_option(*command, result.begun);
    if (open == nullptr) return result;
    result.option = result.begun.substr(0, equals + 1);
    result.begun.erase(0, equals + 1);
  }
  Words fitting(result);
  const bool option_name = open == nullptr && result.begun.starts_with('-');
  if (option_name) {
    for (const CLI::Option* option : options_of(*command)) {
      for (const std::string& name : option->get_lnames()) {
        fitting.add("--" + name, option->get_description());
      }
    }
  } else {
    if (open == nullptr) {
      for (const CLI::App* inner : commands_of(*command)) {
        fitting.add(inner->get_name(), inner->get_description());
      }
      open = argument_at(*command, result.before.size());
    }
    if (open != nullptr) {
      for (const std::string& word : allowed_words(*open)) fitting.add(word, "");
      result.names = names_for(*command, *open);
    }
  }
  result.candidates = std::move(fitting.found);
  return result;
}

}  // namespace moldau::cmd
