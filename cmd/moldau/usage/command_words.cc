#include "cmd/moldau/usage/command_words.h"

#include <algorithm>

namespace moldau::cmd {
namespace {

const CLI::App* find_command(const CLI::App& command, const std::string& word) {
  for (const CLI::App* inner : commands_of(command)) {
    if (!word.empty() && inner->check_name(word)) return inner;
  }
  return nullptr;
}

bool is_option(const std::string& word) { return word.starts_with('-') && word.size() > 1; }

// Whether its value is in the word, or it takes none.
bool is_done(const CLI::Option& option, const std::string& word) {
  const bool has_value =
      word.starts_with("--") ? word.find('=') != std::string::npos : word.size() > 2;
  return has_value || option.get_items_expected_min() == 0;
}

bool takes_arguments(const CLI::App& command) {
  return std::ranges::any_of(options_of(command), &CLI::Option::get_positional);
}

}  // namespace

std::vector<const CLI::Option*> options_of(const CLI::App& command) {
  std::vector<const CLI::Option*> options = command.get_options();
  for (const CLI::App* group : command.get_subcommands({})) {
    if (!group->get_name().empty()) continue;
    const auto inner = options_of(*group);
    options.insert(options.end(), inner.begin(), inner.end());
  }
  return options;
}

const CLI::Option* find_option(const CLI::App& command, const std::string& word) {
  const std::string name =
      word.starts_with("--") ? word.substr(0, word.find('=')) : word.substr(0, 2);
  for (const CLI::Option* option : options_of(command)) {
    if (option->nonpositional() && option->check_name(name)) return option;
  }
  return nullptr;
}

std::vector<const CLI::App*> commands_of(const CLI::App& command) {
  std::vector<const CLI::App*> commands;
  for (const CLI::App* inner : command.get_subcommands({})) {
    if (!inner->get_name().empty()) commands.push_back(inner);
  }
  return commands;
}

Place find_place(const CLI::App& app, std::span<const std::string> words) {
  Place place{.command = &app};
  for (const std::string& word : words) {
    if (place.open != nullptr) {
      place.open = nullptr;
      continue;
    }
    const CLI::App* inner = find_command(*place.command, word);
    bool strange = false;
    if (inner != nullptr) {
      place.command = inner;
    } else if (is_option(word)) {
      place.open = find_option(*place.command, word);
      strange = place.open == nullptr;
      if (!strange && is_done(*place.open, word)) place.open = nullptr;
    } else {
      place.arguments.push_back(word);
      strange = !commands_of(*place.command).empty() && !takes_arguments(*place.command);
    }
    if (strange && place.stranger.empty()) place.stranger = word;
  }
  return place;
}

}  // namespace moldau::cmd
