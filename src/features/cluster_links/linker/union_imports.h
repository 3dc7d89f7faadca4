// UnionImports appends to one partition of a merged topic without compaction the batches that a
// link has fetched and the log lacks, whichever region wrote them. A batch beyond all that the log
// has of its origin is new. Any other one is looked for in the log. The object is used on the
// partition's event loop, and is valid while the log loses no records.
#pragma once

#include <map>

#include "linker/pull.h"

namespace moldau::linker {

class UnionImports {
 public:
  explicit UnionImports(Pull& pull) : pull_(&pull) {}

  // `batches` are committed ones, in the order of the source's log.
  rt::Task<Pulled<>> append_missing(broker::Partition* partition, links::Batches batches);

 private:
  struct Origin {
    links::HeldBatches held;
    // How far the origin had come with its first batch in the log, while the log starts at `start`.
    base::Offset first_end{INT64_MAX};
    // How far it had come in the records that are deleted. Where that is unknown, `first_end`.
    base::Offset deleted_end{INT64_MAX};
    base::Offset start{-1};
  };

  [[nodiscard]] record::Origin origin_of(const record::BatchView& batch) const;
  [[nodiscard]] bool is_shared(const record::BatchView& batch) const;
  [[nodiscard]] bool is_disputed(const record::BatchView& batch) const;
  [[nodiscard]] bool may_have_had(const storage::Log& log, const record::BatchView& batch) const;
  [[nodiscard]] bool has_expired(const storage::Log& log, const record::BatchView& batch) const;
  rt::Task<Pulled<>> drop_known(storage::Log* log, links::Batches* batches);
  rt::Task<Pulled<>> search(storage::Log* log, base::ProducerId id, const links::Batches* wanted);
  rt::Task<Pulled<bool>> was_deleted(storage::Log* log, const record::BatchView* batch);
  rt::Task<Pulled<>> find_deleted(storage::Log* log, base::ProducerId id);

  Pull* pull_;
  std::map<base::ProducerId, Origin> origins_;
};

// Release 0.21.0 took only the records that each source had written itself. For each pull with
// Origins::kUnknown, this asks the source's leader whether it has records that the log lacks and no
// other link is about to bring. Returns an error message or an empty string.
rt::Task<std::string> ask_for_origins(client::Channel* channel, const std::vector<PullRef>* pulls);

// Returns the next batches of the pull's own log below `end`, and moves `from` behind them. With
// `committed` they are only those that links::keep_committed() leaves.
rt::Task<Pulled<links::Batches>> read_own(const Pull* pull, storage::Log* log, base::Offset* from,
                                          base::Offset end, bool committed);

}  // namespace moldau::linker
