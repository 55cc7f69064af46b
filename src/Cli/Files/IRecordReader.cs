namespace GrainDb.Cli.Files;

/// <summary>Reads one format of files.</summary>
internal interface IRecordReader
{
    /// <summary>
    /// The line on which the current record begins, from 1. After an error it is the line of the wrong record.
    /// </summary>
    long Line { get; }

    /// <summary>Reads the records. <c>Json</c> is the whole record as the file has it; null in CSV.</summary>
    IEnumerable<(List<Field> Fields, string? Json)> Read();
}
