#include "cmd/moldau/usage/command_tree.h"

#include <set>
#include <string>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

json::array option_names(const std::set<CLI::Option*>& options) {
  std::set<std::string> sorted;  // their own order is that of addresses
  for (const CLI::Option* option : options) sorted.insert(option->get_name());
  json::array names;
  for (const std::string& name : sorted) names.emplace_back(name);
  return names;
}

json::object option_document(const CLI::Option& option) {
  const bool positional = option.get_positional();
  const bool takes_value = option.get_type_size() != 0;
  return {{"name", option.get_name(positional, !positional)},
          {"positional", positional},
          {"type", takes_value ? option.get_type_name() : std::string()},
          {"default", takes_value ? option.get_default_str() : std::string()},
          {"many", option.get_expected_max() == CLI::detail::expected_max_vector_size},
          {"required", option.get_required()},
          {"help", option.get_description()},
          {"needs", option_names(option.get_needs())},
          {"excludes", option_names(option.get_excludes())}};
}

// Its options, with those of its option groups; of a group a certain number has to be given.
void add_option_documents(const CLI::App& command, json::array& options, json::array& choices) {
  const bool is_group = command.get_name().empty();
  json::array names;
  for (const CLI::Option* option : command.get_options()) {
    if (is_group && option == command.get_help_ptr()) continue;
    options.push_back(option_document(*option));
    names.emplace_back(option->get_name());
  }
  if (is_group) {
    choices.push_back(json::object{{"options", std::move(names)},
                                   {"least", command.get_require_option_min()},
                                   {"most", command.get_require_option_max()}});
  }
  for (const CLI::App* group : command.get_subcommands({})) {
    if (group->get_name().empty()) add_option_documents(*group, options, choices);
  }
}

void add_command_documents(const CLI::App& parent, const std::string& path, json::array& all) {
  for (const CLI::App* command : parent.get_subcommands({})) {
    if (command->get_name().empty()) continue;
    const std::string name = path + command->get_name();
    json::array options;
    json::array choices;
    add_option_documents(*command, options, choices);
    all.push_back(json::object{{"name", name},
                               {"purpose", command->get_description()},
                               {"needs_subcommand", command->get_require_subcommand_min() > 0},
                               {"options", std::move(options)},
                               {"choices", std::move(choices)},
                               {"footer", command->get_footer()}});
    add_command_documents(*command, name + " ", all);
  }
}

}  // namespace

int print_command_tree(const CLI::App& app) {
  json::array all;
  add_command_documents(app, "", all);
  print_json(all);
  return kExitDone;
}

}  // namespace moldau::cmd
