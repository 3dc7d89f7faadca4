// Standard output in large pieces, written off the loop: while a pipe is full or a disk is slow the
// next piece is made, and whatever else lives on the loop goes on. One loop. finish() is awaited
// before destruction.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "rt/loop.h"
#include "rt/scope.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::cmd {

class OutputStream {
 public:
  explicit OutputStream(rt::Loop& loop) : loop_(&loop), written_(loop), scope_(loop) {}

  // For a caller that commits what is written. From now on, text counts as written to a pipe only
  // once its reader has taken it. After `interrupted` stops, the reader has little time for that.
  void await_reader(rt::StopToken interrupted);

  // What comes next; may be added to at any time.
  [[nodiscard]] std::string& text() { return text_; }
  // Says that what is added next is the text of another record.
  void begin_record() { last_record_ = text_.size(); }
  // Begins to write it, once what was there before is written. It stays if the deadline comes
  // first.
  rt::Task<> flush(base::Instant deadline = base::kNever);
  // Writes it all, and waits for it.
  rt::Task<> finish();
  // The same, but false if the deadline comes first. The writing then continues.
  rt::Task<bool> finish_by(base::Instant deadline);
  // Like finish(), and a file has it on disk then. False if any text may not have arrived.
  rt::Task<bool> deliver();

  // Finds out without writing whether the reader of a pipe has gone.
  void check_reader();
  // Nobody reads any more, or the disk is full: what is not written yet is dropped.
  [[nodiscard]] bool closed() const { return error_ != 0; }
  // Why, as a sentence; empty when the reader has just gone, which is his right.
  [[nodiscard]] std::string failure() const;

 private:
  void start_write();
  rt::Task<> write(std::size_t last_record);
  rt::Task<> write_part(std::string_view text);
  rt::Task<> wait_for_empty_pipe();

  rt::Loop* loop_;
  std::string text_;
  std::string writing_;
  std::size_t last_record_ = 0;  // where it begins in `text_`
  bool awaits_reader_ = false;
  rt::StopToken interrupted_;
  bool busy_ = false;
  int error_ = 0;
  rt::Signal written_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::cmd
