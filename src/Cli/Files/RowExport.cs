using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Cli.Files;

/// <summary>Writes the rows of an export, and counts those of which the user must know.</summary>
/// <param name="delimiter">Of CSV; null for JSON lines.</param>
/// <param name="isEventual">Whether rows can have siblings.</param>
/// <param name="expected">Tells how far the export has come; null if that is not known.</param>
internal sealed class RowExport(string? delimiter, bool isEventual, ExpectedKeys? expected)
{
    private string? _firstWithSiblings;

    public long Exported { get; private set; }

    /// <summary>The rows that were left out, because they have a lease.</summary>
    public long Leased { get; private set; }

    /// <summary>The exported rows that have several values.</summary>
    public long WithSiblings { get; private set; }

    public async Task WriteAsync(IAsyncEnumerable<Row> rows, Output output, Progress? progress)
    {
        using var csv = delimiter is null ? null : new CsvExport(output.Bytes, delimiter, isEventual);
        await foreach (var row in rows)
        {
            if (row.LeaseDigest is not null)
            {
                Leased++;
                continue;
            }

            if (row.Siblings is not null)
            {
                _firstWithSiblings ??= Shown.Cut(Shown.Key(row.Key.Bytes));
                WithSiblings++;
            }

            if (csv is null)
                (row with { Version = null }).PrintJson(output, isExact: true);
            else
                csv.Write(row);
            Exported++;
            if (progress is { IsDue: true })
                progress.Show($"{Shown.Count(Exported, "row")} exported", expected?.ShareOf(Exported + Leased));
        }
    }

    public void WriteNotes(Output output)
    {
        if (Leased > 0)
            output.Note($"Left out {Shown.Count(Leased, "key")} with a lease, which an import would make permanent.");
        if (WithSiblings > 0)
            output.Note(
                $"The export has {Shown.Count(WithSiblings, "key")} with several concurrent values, "
                    + $"such as '{_firstWithSiblings}'. An import refuses it until they are merged."
            );
    }
}
