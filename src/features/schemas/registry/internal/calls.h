// One call while it is decided, and the function of each route.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "registry/internal/json.h"
#include "registry/internal/parsed.h"
#include "registry/respond.h"

namespace moldau::registry {

struct Turn {
  const State& state;
  const Call& call;
  std::string_view body;
  const Circumstances& circumstances;
  Outcome& outcome;
  ParsedSchemas parsed{state, circumstances.built_bytes_max};
};

using Body = Result<std::string>;

// --- call.cc
[[nodiscard]] std::string_view without_default_context(std::string_view subject);

// --- options.cc
[[nodiscard]] Result<void> check_options(const Call& call);

// --- respond.cc
[[nodiscard]] Result<json::object> body_of(const Turn& turn);
// For a record that makes the state grow.
[[nodiscard]] Result<void> check_room(const Turn& turn, std::size_t bytes);

// --- reads.cc
// The highest version; its `version` is null if there is none.
[[nodiscard]] Place latest_of(const State& state, std::string_view subject, bool with_deleted);
[[nodiscard]] Result<const Versions*> find_subject(const Turn& turn, bool with_deleted);
[[nodiscard]] Result<Place> find_version(const Turn& turn, bool with_deleted);
[[nodiscard]] Body describe_version(Turn& turn, const Place& place);
// The text in a spelling that every client reads alike.
[[nodiscard]] std::string served_text(const Definition& definition);
[[nodiscard]] Body list_schemas(Turn& turn);
[[nodiscard]] Body read_schema(Turn& turn);
[[nodiscard]] Body list_places(Turn& turn);
[[nodiscard]] Body list_subjects(Turn& turn);
[[nodiscard]] Body list_versions(Turn& turn);
[[nodiscard]] Body read_version(Turn& turn);
[[nodiscard]] Body list_referrers(Turn& turn);
[[nodiscard]] Body find_by_metadata(Turn& turn);

// --- registration.cc
[[nodiscard]] Body look_up(Turn& turn);
[[nodiscard]] Body check_schema(Turn& turn);
[[nodiscard]] Body register_schema(Turn& turn);

// --- deletion.cc
[[nodiscard]] Body delete_subject(Turn& turn);
[[nodiscard]] Body delete_version(Turn& turn);

// --- settings.cc
// The subject's, completed by the global one and the defaults.
[[nodiscard]] json::object config_in_force(const Turn& turn);
[[nodiscard]] std::string mode_in_force(const Turn& turn);
[[nodiscard]] Result<void> check_writable(const Turn& turn);
[[nodiscard]] Body read_config(Turn& turn);
[[nodiscard]] Body set_config(Turn& turn);
[[nodiscard]] Body delete_config(Turn& turn);
[[nodiscard]] Body read_mode(Turn& turn);
[[nodiscard]] Body set_mode(Turn& turn);
[[nodiscard]] Body delete_mode(Turn& turn);
[[nodiscard]] Body skip_ids(Turn& turn);

// --- contracts.cc: metadata and rule sets, which clients act on
// So that the clients and other registries can read what is stored. Null is fine.
[[nodiscard]] Result<void> check_metadata(const json::value* metadata);
[[nodiscard]] Result<void> check_rule_set(const json::value* rule_set);
// Adds the configuration's defaults and overrides.
void complete_contract(const json::object& config, Definition& definition);
[[nodiscard]] std::optional<std::string> property_of(const Definition& definition,
                                                     std::string_view name);

}  // namespace moldau::registry
