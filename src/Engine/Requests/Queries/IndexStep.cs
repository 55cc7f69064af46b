using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Moves the entries from the timestamp <c>done</c> to a later one. It writes the difference between the entries at
/// these two timestamps, and never those of a value in between. So the entries can be written in any order and any
/// number of times, and a successor can repeat a step that is committed in part.
/// </summary>
internal sealed class IndexStep(
    CatalogIndex index,
    IndexContext context,
    EntryWriter writer,
    Timestamp done,
    CancellationToken stopping
)
{
    private readonly ProgressRow _row = writer.Row with { Done = done };
    private readonly DifferenceReader _reader = new(index, context, writer.Row, done, stopping);

    /// <summary>Goes to a timestamp, or as far towards it as undecided transactions allow.</summary>
    public async Task<StepResult> RunAsync(Timestamp wanted)
    {
        var upTo = _row.Doing.IsZero ? wanted : _row.Doing;
        var parts = _reader.BuiltParts();
        if (_row.Built is not null)
            await _reader.HoldAsync(); // the step does not ask the ranges that the build has still to pass
        var answers = await _reader.ReadFirstPagesAsync(parts, upTo);
        if (_row.Doing.IsZero && answers.Exists(answer => answer.Difference is null))
        {
            upTo = answers.Min(answer => answer.Resolved);
            if (upTo <= done)
                return new(done, HasChanges: false);
            answers = await _reader.ReadFirstPagesAsync(parts, upTo);
        }

        var pending = _row with { Doing = IndexFaults.NoDoing ? default : upTo };
        var hasChanges = false;
        StaleKeys? passed = null;
        var chunk = new EntryChunk(context);
        try
        {
            foreach (var (part, answer) in parts.Zip(answers))
            {
                var page = answer.Difference ?? await _reader.BeginPage(part, upTo, isOfBuild: false);
                while (true)
                {
                    var next = page.NextKey is { } key
                        ? _reader.BeginPage(part with { Start = key }, upTo, isOfBuild: false)
                        : null;
                    if (page.Entries is not [] && chunk.IsFull)
                    {
                        await writer.BeginAsync(pending, chunk, stopping);
                        chunk = new(context);
                    }

                    chunk.Add(page.Entries);
                    hasChanges |= IndexFaults.OnlyEntriesChange ? page.Entries is not [] : page.Keys > 0;
                    passed = StaleKeys.Union(passed, page.Passed);
                    if (next is null)
                        break;
                    page = await next;
                }
            }

            var ended = _row with { Done = upTo, Doing = default, Passed = StaleKeys.Union(_row.Passed, passed) };
            if (chunk.Bytes > 0 || !writer.Row.Doing.IsZero || ended.Passed != _row.Passed)
                await writer.FinishAsync(pending, ended, chunk, stopping);
            var hasPassed = passed is not null;
            return new(upTo, hasChanges || (hasPassed && !DeletionFaults.PassIsNoChange), hasPassed);
        }
        finally
        {
            chunk.Dispose();
        }
    }
}

/// <summary>What a step has done.</summary>
/// <param name="UpTo">Its end.</param>
/// <param name="HasChanges">Whether a key was written or has expired, even if no entry differs.</param>
/// <param name="HasPassed">Whether it has left the entries of a large deletion to a sweep.</param>
internal readonly record struct StepResult(Timestamp UpTo, bool HasChanges, bool HasPassed = false);
