export default (record) => ({
  client: record.client,
  op: record.op,
  key: record.item,
  value: record.value || null,
  type: { 200: "ok", 599: "info" }[record.status],
  start: record.start,
  end: record.end,
});
