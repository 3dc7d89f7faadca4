// Feeds arbitrary bytes to what links read from another cluster and from an operator: batches,
// client ids, and the values of settings. What is accepted must read the same when it is written.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "config/lineage_settings.h"
#include "config/principal.h"
#include "config/residency.h"
#include "link_state/linked_topic.h"
#include "link_state/promotion_history.h"
#include "links/checkpoints.h"
#include "links/link_keys.h"
#include "links/link_spec.h"
#include "links/versions.h"

using namespace moldau;

namespace {

// The text is cut in two at its first line feed.
void read_as_lineages(const std::string& text) {
  const std::size_t cut = text.find('\n');
  const auto one = links::PromotionHistory::parse(text.substr(0, cut));
  const auto other = links::PromotionHistory::parse(text.substr(cut + 1));
  static_cast<void>(config::deletion_notes_of({{"id", text}}).size());
  if (!one || !other) return;
  ASSERT(links::PromotionHistory::parse(one->text()) == one);
  ASSERT(links::PromotionHistory::parse(one->completed_by(*other).text()).has_value());
  ASSERT(links::verdict_on(*one, *one).action == links::Verdict::Action::kCopy);
  static_cast<void>(links::verdict_on(*one, *other).action);
}

void read_as_state(const config::Values& settings) {
  links::TopicState state = links::read_state(settings);
  static_cast<void>(links::unreadable_of_partitions(settings).size());
  static_cast<void>(links::read_note(settings, {}, 0, false).step);
  static_cast<void>(config::link_readers_of(settings).size());
  links::Change change;
  links::write_state(change, settings, state, state);
  ASSERT(change.settings.empty());
  if (state.unreadable.empty()) ASSERT(links::read_state(links::settings_of(state)) == state);
  // A mirror stores the lineage of its source.
  links::TopicState mirror;
  links::PromotionHistory::of({}, state, "c").followed_by({.id = "next"}).store(mirror);
  ASSERT(links::read_state(links::settings_of(mirror)).unreadable.empty());
}

// Each line is KEY=VALUE, without the prefix of the key.
config::Values settings_in(const std::string& text) {
  config::Values settings;
  for (const std::string_view line : config::fields_of(text, '\n')) {
    const std::size_t sign = line.find('=');
    settings[std::string(config::kLinkKeyPrefix).append(line.substr(0, sign))] =
        line.substr(sign + 1);
  }
  return settings;
}

void read_as_settings(const std::string& text) {
  if (const auto caller = config::LinkCaller::of(text)) {
    ASSERT(config::LinkCaller::of(caller->client_id()).value_or(config::LinkCaller()).region ==
           caller->region);
  }
  static_cast<void>(config::Residency(text).check().has_value());
  static_cast<void>(config::check_region_bindings(text).has_value());
  static_cast<void>(config::setting_mismatches(config::kRegionBindingsKey, text));
  static_cast<void>(config::bound_region(text, "User:a"));
  static_cast<void>(links::LinkSpec{.settings = {{"source", text}}}.source().has_value());
  static_cast<void>(links::LinkKeys::parse(text).has_value());
  static const links::LinkKeys keys = *links::LinkKeys::parse(std::string(43, 'A'));
  const links::LinkSpec link{.settings = {{"sasl.password", text}}};
  links::LinkSpec stored = keys.encrypted(link, "twelve bytes");
  ASSERT(keys.decrypted(stored) == link);
  stored.settings["encrypted.0"] = text;
  static_cast<void>(keys.decrypted(stored).has_value());
}

void read_as_note(const std::string& text) {
  links::CopyNote note = links::CopyNote::from(text);
  ASSERT(links::CopyNote::from(note.text()) == note);
  if (const std::optional<links::Stop> stop = note.stop) {
    ASSERT(!links::stop_text(*stop, "l", false).empty());
    note.skip(*stop);
  }
  const links::Checkpoint checkpoint = links::Checkpoint::from(text);
  ASSERT(links::Checkpoint::from(checkpoint.text()) == checkpoint);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::Bytes bytes = std::as_bytes(std::span(data, size));
  read_as_settings(std::string(base::as_text(bytes)));
  read_as_state(settings_in(std::string(base::as_text(bytes))));
  read_as_lineages(std::string(base::as_text(bytes)));
  read_as_note(std::string(base::as_text(bytes)));
  base::ByteChain chain;
  chain.append(base::SharedBytes::copy_of(bytes));
  auto batches = links::whole_batches(chain);
  if (!batches) return 0;
  links::keep_committed(*batches, {});
  links::VersionWindow window({});
  const auto judged = window.judge(*batches, {.peer_origin = links::origin_id("peer", {})});
  if (!judged) return 0;
  for (const record::StoredBatch& winner : judged->winners) {
    ASSERT(record::BatchView::parse(winner.flatten())->check_crc().has_value());
  }
  return 0;
}
