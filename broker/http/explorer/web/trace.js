// Follows one offset through its index and file to the decoded record.

import { get } from "./api.js";
import { card, code, empty, facts, form, html, link, table } from "./components.js";
import { count, offsets, size } from "./format.js";
import { recordFacts } from "./record_table.js";

/** @import { Query, Trace } from "./api.js" */

/** @param {Query} query */
export const traceForm = (query) => form("trace", { partition: "0", offset: "0", ...query }, "Follow", [
  ["topic", "Topic", { required: "" }],
  ["partition", "Partition", { type: "number", min: 0, required: "" }],
  ["offset", "Offset", { type: "number", min: 0, required: "" }],
]);

/** @param {Trace} trace */
function commitLogSteps({ topic, directory, queue, entry, record }) {
  if (!queue || !entry) return [];
  const byte = queue.file_position === null ? "unknown" : count(queue.file_position);
  return [
    card("ConsumeQueue",
      queue.format === "compact" ? "A search finds the 32-byte entry of the offset's batch." : "The offset is an index into an array of 20-byte units.",
      facts({ File: code(queue.file), Byte: `${byte}${queue.flushed ? "" : " (read from memory; the file is at most a copy)"}` }),
      table(queue.units, [
        ["Offset", ({ offset }) =>
          (offset === record.offset ? html("mark", {}, count(offset)) : link("trace", { topic, partition: record.partition, offset }, count(offset)))],
        ["Position", (unit) => count(unit.position), "number"],
        ["Size", (unit) => count(unit.size_bytes), "number"],
        ["Tag hash", (unit) => String(unit.tag_hash), "number"],
      ])),
    card("CommitLog entry", "The unit's position selects a file and a byte in it.",
      facts({ Position: count(entry.position), File: code(entry.file), Byte: count(entry.file_position), Size: size(entry.size_bytes) }),
      link("storage", { directory, internal: topic.startsWith("__") ? "true" : undefined, before: entry.position + 1, selected: entry.position }, "Show on the map")),
  ];
}

/** @param {Trace} trace */
function segmentSteps({ topic, index, segment, record }) {
  if (!index || !segment) return [];
  return [
    card("Offset index", "A sparse index gives a starting point near the offset.",
      facts({ File: code(index.file), "Nearest offset": count(index.offset), "Points to byte": count(index.file_position) })),
    card(segment.relocated ? "Relocated segment" : "Segment", "A short scan from there finds the batch.",
      facts({ File: code(segment.file), Byte: count(segment.file_position), Offsets: offsets(segment), Size: size(segment.size_bytes) }),
      link("segments", { topic, partition: record.partition }, "Show all segments")),
  ];
}

/** @param {Trace} trace */
function remoteSteps({ remote }) {
  if (!remote) return [];
  return [card("Object store", "The batch has left the local log. A manifest in this folder lists its object.", facts({ Folder: code(remote.folder) }))];
}

/** @param {Trace} trace */
function recordSteps({ topic, batch, record }) {
  return [
    card("Record batch", "The batch is stored in Kafka's wire format.", facts({
      Offsets: offsets(batch),
      Records: count(batch.records),
      Size: size(batch.size_bytes),
      Compression: batch.compression,
      "Leader epoch": String(batch.leader_epoch),
      "Producer id": batch.producer_id < 0 ? "none" : String(batch.producer_id),
      "CRC-32C": code(batch.crc.toString(16).padStart(8, "0")),
    })),
    card("Record", `${topic}-${record.partition}, offset ${count(record.offset)}`, recordFacts(record)),
  ];
}

/** @param {Query} query */
export async function tracePage({ topic, partition, offset }) {
  if (!topic) return [empty("Enter an offset to follow it to its index entry, its place on disk and its record.")];
  const trace = await get("trace", { topic, partition, offset });
  return [html("div", { class: "steps" }, ...commitLogSteps(trace), ...segmentSteps(trace), ...remoteSteps(trace), ...recordSteps(trace))];
}
