using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Transcripts;

/// <summary>Messages of eventual keyspaces in the words of the protocol page.</summary>
internal static class EventualWords
{
    public static string? Of(object? message) =>
        message switch
        {
            EventualWrite write => $"write {Text(write.Key)}={Text(write.Value)}",
            EventualWriteResult { Failure: null } written =>
                $"written: {string.Join(", ", written.Replicas.Select(replica => $"{replica.Node} {replica.Reply}"))}",
            MergeRequest merge =>
                $"MergeRequest: {string.Join(", ", merge.Items.Select(item => State(item.Key, item.State)))}",
            MergeAnswer answer => $"{answer.Outcome}",
            Hint hint => $"Hint: for {hint.Target.Node}, {State(hint.Key, hint.State)}",
            HintAnswer answer => $"{answer.Outcome}",
            CallAnswer answer => Of(answer.Result),
            _ => null,
        };

    /// <summary>A key with all its values.</summary>
    public static string State(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> state) =>
        $"{Text(key)}={string.Join('|', DottedSetCodec.Decode(state).Siblings.Select(Value))}";

    private static string Value(Sibling sibling) =>
        sibling.IsTombstone ? "deleted" : Text(StoredValue.Read(sibling.Stored).Value);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
