using GrainDb.Engine.Mvcc;

namespace GrainDb.Engine.Runs;

/// <summary>Gets the live rows of a scan, one after the other.</summary>
internal interface IRowSink
{
    /// <param name="row">The row.</param>
    /// <param name="memory">Where it lies. A sink that keeps the row needs a <see cref="RowCopier"/>.</param>
    /// <returns>False to end the slice before this row.</returns>
    bool TryTake(in MvccRow row, RowMemory memory);
}

/// <summary>Adds all rows of a scan to a list.</summary>
internal sealed class RowList(List<MvccRow> rows) : IRowSink
{
    private RowCopier _copier;

    public bool TryTake(in MvccRow row, RowMemory memory)
    {
        rows.Add(_copier.Keep(row, memory));
        return true;
    }
}
