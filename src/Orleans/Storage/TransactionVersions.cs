using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using GrainDb.Client.Core.Members;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Carries unknown members in one of the <see cref="TransactionRecords"/>. It has versions of one state: the committed
/// one, and a list of prepared ones. They change their places with each write, so they are matched by their sequence
/// numbers, and a new version gets the members of the one from which its transaction has made it.
/// </summary>
internal static class TransactionVersions
{
    /// <exception cref="NotSupportedException">It cannot tell where a member belongs.</exception>
    public static ReadOnlyMemory<byte> Carry(
        ReadOnlyMemory<byte> stored,
        ReadOnlyMemory<byte> written,
        MemberContract state
    )
    {
        using var before = JsonDocument.Parse(stored, SharedObjects.Lenient);
        using var after = JsonDocument.Parse(written, SharedObjects.Lenient);
        var old = VersionsIn(before.RootElement).ToList();
        var carried = new List<(int Start, int Length, ReadOnlyMemory<byte> Json)>();
        ReadOnlyMemory<byte> previous = "null"u8.ToArray();
        foreach (var version in VersionsIn(after.RootElement))
        {
            // A transaction that was aborted leaves its sequence number to the next one.
            var source = version.Transaction is null
                ? old.FindLast(each => each.Sequence <= version.Sequence)
                : old.Find(each => each.Sequence == version.Sequence && each.Transaction == version.Transaction);
            previous = UnknownMembers.Carry(
                source is null ? previous : Extract(before, source),
                Extract(after, version),
                state
            );
            var text = JsonMarshal.GetRawUtf8Value(version.State);
            _ = written.Span.Overlaps(text, out var start);
            carried.Add((start, text.Length, previous));
        }

        var result = new ArrayBufferWriter<byte>();
        var (copied, lastId) = (0, written.Length);
        foreach (var (start, length, json) in carried.OrderBy(each => each.Start))
        {
            result.Write(written.Span[copied..start]);
            using var alone = JsonDocument.Parse(json, SharedObjects.Lenient);
            result.Write(SharedObjects.Extract(alone.RootElement, alone.RootElement, lastId).Span);

            // A text has fewer objects than bytes, so the numbers of the next version are free.
            (copied, lastId) = (start + length, lastId + json.Length);
        }

        result.Write(written.Span[copied..]);
        return result.WrittenMemory;

        static ReadOnlyMemory<byte> Extract(JsonDocument record, StateVersion version) =>
            SharedObjects.Extract(record.RootElement, version.State, lastId: 0);
    }

    /// <summary>In the order of their sequence numbers, as Orleans keeps them.</summary>
    private static IEnumerable<StateVersion> VersionsIn(JsonElement record)
    {
        if (Find(record, "CommittedState") is { } committed)
            yield return new(NumberOf(record, "CommittedSequenceId"), Transaction: null, committed);
        if (Find(record, "PendingStates") is not { } list)
            yield break;
        foreach (var pending in (Find(list, "$values") ?? list).EnumerateArray())
        {
            if (Find(pending, "State") is { } state)
                yield return new(NumberOf(pending, "SequenceId"), $"{Find(pending, "TransactionId")}", state);
        }
    }

    /// <summary>The serializer may leave out a 0, and may write a number as a string.</summary>
    private static long NumberOf(JsonElement owner, string name) =>
        Find(owner, name)?.Deserialize<long>(JsonSerializerOptions.Web) ?? 0;

    /// <summary>
    /// Finds a member that is not null, whatever the serializer's policy for names has made of its name.
    /// </summary>
    private static JsonElement? Find(JsonElement owner, string name)
    {
        if (owner.ValueKind != JsonValueKind.Object)
            return null;
        foreach (var member in owner.EnumerateObject())
        {
            if (name.Equals(member.Name.Replace("_", "").Replace("-", ""), StringComparison.OrdinalIgnoreCase))
                return member.Value.ValueKind == JsonValueKind.Null ? null : member.Value;
        }

        return null;
    }

    /// <param name="Sequence">Orleans numbers the versions of a state.</param>
    /// <param name="Transaction">Null for the committed version.</param>
    /// <param name="State">Its JSON.</param>
    private sealed record StateVersion(long Sequence, string? Transaction, JsonElement State);
}
