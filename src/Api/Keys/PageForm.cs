namespace GrainDb.Api.Keys;

/// <summary>How an answer gives a page of rows. <see cref="ScanAnswers.FormOf"/> chooses it.</summary>
internal enum PageForm
{
    /// <summary>One JSON object.</summary>
    Json,

    /// <summary>One line of JSON for each row.</summary>
    Lines,

    /// <summary>Lengths and stored bytes.</summary>
    Rows,
}
