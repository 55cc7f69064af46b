namespace GrainDb.Interfaces.Errors;

/// <summary>
/// Tells an exception in one line. The outer message of HTTP, TLS or a file's parser often lacks the cause.
/// </summary>
internal static class ExceptionText
{
    /// <summary>
    /// The message, to become part of another failure's detail. That has a code and an outcome of its own, which those
    /// of the cause would contradict.
    /// </summary>
    public static string AsDetail(this Exception exception) =>
        (exception as GrainDbException)?.Detail ?? exception.Message;

    /// <summary>Joins the messages of an exception and its causes, without those that add nothing.</summary>
    public static string WithCauses(this Exception exception)
    {
        var text = "";
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is AggregateException { InnerExceptions.Count: 1 })
                continue;
            var message = cause
                .AsDetail()
                .ReplaceLineEndings(" ")
                .Replace(", see inner exception", "", StringComparison.Ordinal);
            if (!text.Contains(message.TrimEnd('.'), StringComparison.Ordinal))
                text = text.Length == 0 ? message : $"{text.TrimEnd('.')}: {message}";
        }

        return text;
    }
}
