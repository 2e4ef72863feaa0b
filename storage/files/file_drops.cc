#include "storage/files/file_drops.h"

#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"
#include "storage/errors.h"
#include "storage/files/number_file.h"

namespace braid::storage {

Result<FileDrops> load_file_drops(FileSystem& files) {
  TRY(const protocol::Bytes numbers, load_number_file(files, kFileDropsPath));
  FileDrops drops;
  protocol::Reader in(numbers);
  while (in.ok() && in.remaining() > 0) {
    const LogPosition file{in.i64()};
    const TopicId topic = in.uuid();
    drops[{file, topic}] = LogPosition{in.i64()};
  }
  if (!in.ok()) return make_error_code(StorageErrc::corrupt);
  return drops;
}

Result<void> store_file_drops(FileSystem& files, const FileDrops& drops) {
  NumberList numbers;
  for (const auto& [key, entry_end] : drops) {
    numbers.add({key.first.value});
    numbers.add_id(key.second);
    numbers.add({entry_end.value});
  }
  return store_number_file(files, kFileDropsPath, numbers);
}

}  // namespace braid::storage
