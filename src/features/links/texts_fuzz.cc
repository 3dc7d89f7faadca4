// Feeds arbitrary bytes to what links read from another cluster and from an operator: batches,
// client ids, and the values of settings. What is accepted must read the same when it is written.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "config/lineage_settings.h"
#include "config/residency.h"
#include "links/checkpoints.h"
#include "links/lineage.h"
#include "links/link_keys.h"
#include "links/link_spec.h"
#include "links/linked_topic.h"
#include "links/versions.h"

using namespace moldau;

namespace {

// The text is cut in two at its first line feed.
void read_as_lineages(const std::string& text) {
  const std::size_t cut = text.find('\n');
  const auto one = links::Lineage::parse(text.substr(0, cut));
  const auto other = links::Lineage::parse(text.substr(cut + 1));
  static_cast<void>(config::deletion_notes_of({{"id", text}}).size());
  if (!one || !other) return;
  ASSERT(links::Lineage::parse(one->text()) == one);
  ASSERT(links::Lineage::parse(one->completed_by(*other).text()).has_value());
  ASSERT(links::verdict_on(*one, *one).action == links::Verdict::Action::kCopy);
  static_cast<void>(links::verdict_on(*one, *other).action);
}

void read_as_settings(const std::string& text) {
  const config::Values values{{std::string(config::kLinkPeerPrefix) + "l", text},
                              {std::string(config::kLinkReaderPrefix) + "c", text},
                              {std::string(config::kLinkFenceKey), text},
                              {std::string(config::kLinkStateKey), text},
                              {std::string(config::kLinkSettledKey), text}};
  ASSERT(links::peers_of(values).size() == 1 && config::link_readers_of(values).size() == 1);
  const links::Fence fence = links::Fence::of(values);
  ASSERT(links::Fence::of({{std::string(config::kLinkFenceKey), fence.value()}}) == fence);
  const links::Offsets settled = config::topic_link_of(values).settled;
  if (const auto written = config::offsets_text(settled)) {
    ASSERT(config::offsets_of(*written) == settled);
  }
  if (const auto caller = config::LinkCaller::of(text)) {
    ASSERT(config::LinkCaller::of(caller->client_id()).value_or(config::LinkCaller()).region ==
           caller->region);
  }
  static_cast<void>(config::Residency(text).check().has_value());
  static_cast<void>(config::check_region_bindings(text).has_value());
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
