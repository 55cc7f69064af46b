using System.Globalization;
using GrainDb.Client;
using GrainDb.Providers.Journals;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Views;

internal sealed record Snapshot<TView>(TView State, Position Position);

/// <summary>An activation's snapshots. They only save time, so a doubtful one is skipped with a warning.</summary>
internal sealed class Snapshots<TView>(
    Journal journal,
    StateFormat format,
    GrainDbEventStorageOptions options,
    Func<string> hashOfCode,
    ILogger logger
)
    where TView : class
{
    private const string Events = "events";
    private const string Version = "version";
    private const string Shape = "shape";
    private const string Code = "code";

    /// <summary>The events of the last snapshot that was read, written or skipped.</summary>
    private int _lastCount;

    /// <summary>The view waits for this before it moves on, or an append would break its condition.</summary>
    public Task Written { get; private set; } = Task.CompletedTask;

    /// <summary>The grain's code has thrown at an event. A snapshot would outlast the mending of that code.</summary>
    public bool StateLacksEvent { get; set; }

    public void Reset() => (_lastCount, StateLacksEvent) = (0, false);

    public async Task<Snapshot<TView>?> ReadAsync()
    {
        if (options.SnapshotEvery == 0 || await journal.ReadSnapshotAsync() is not { Value: var value })
            return null;
        try
        {
            if (NumberOf(value, Version) != options.SnapshotVersion || value.Parameter(Code) != hashOfCode())
                return null;
            var state = format.Decode<TView>(value) ?? throw new InvalidDataException("It is null.");
            if (value.Parameter(Shape) != StateShape.HashOf(state))
                return null;
            _lastCount = NumberOf(value, Events);
            return new(state, new(_lastCount, value.Parameter(Append.Parameter)));
        }
        catch (Exception exception)
        {
            Reject(exception.Message);
            return null;
        }
    }

    public void Reject(string reason)
    {
        logger.SnapshotNotRead(journal.Grain, reason);
        Reset();
    }

    /// <summary>The state may change as soon as this returns.</summary>
    public void WriteIfDue(TView state, Head head)
    {
        if (options.SnapshotEvery == 0 || head.End.Count - _lastCount < options.SnapshotEvery)
            return;
        _lastCount = head.End.Count;
        Written = WriteAsync(state, head);
    }

    private static int NumberOf(Blob value, string name) =>
        int.Parse(value.Parameter(name), CultureInfo.InvariantCulture);

    private async Task WriteAsync(TView state, Head head)
    {
        Blob value = default;
        try
        {
            value = format.Encode(state);
            if (StateLacksEvent)
                Skip("Its code has thrown at an event.");
            else if (format.FindLoss(state, value, StoredAs.Snapshot) is { } loss)
                Skip(loss);
            else
                await journal.WriteSnapshotAsync(
                    head,
                    value
                        .With(Events, head.End.Count)
                        .With(Append.Parameter, head.End.AppendId)
                        .With(Version, options.SnapshotVersion)
                        .With(Shape, StateShape.HashOf(state))
                        .With(Code, hashOfCode())
                );
        }
        catch (Exception exception)
        {
            Skip(exception.Message);
        }

        void Skip(string reason) => logger.SnapshotNotWritten(journal.Grain, value.Bytes.Length, reason);
    }
}
