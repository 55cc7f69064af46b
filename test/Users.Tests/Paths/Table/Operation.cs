using GrainDb.Cli.Tests;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Table;

/// <summary>
/// Something that an application does. To add one, derive from this and implement the interface of each path that
/// offers it. Each method returns what the application sees, as text, and lets exceptions pass.
/// </summary>
public abstract record Operation
{
    public string Keyspace { get; init; } = "default";

    protected static CancellationToken Ending => TestContext.Current.CancellationToken;
}

/// <summary>Runs over HTTP, in a user's silo, and in a node of the test cluster.</summary>
public interface IInClient
{
    Task<string> RunAsync(GrainDbClient db, Scope scope);
}

public interface IOverHttp
{
    Task<string> RunAsync(Http http, Scope scope);
}

public interface IByCommand
{
    Task<string> RunAsync(Command graindb, Scope scope);
}

/// <summary>Gives each run of a row keys of its own: <c>scope["a"]</c>.</summary>
public sealed class Scope
{
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    public string this[string key] => _prefix + key;

    /// <summary>The text with the keys as the row has them.</summary>
    public string Strip(string text) => text.Replace(_prefix, "", StringComparison.Ordinal);
}

/// <summary>Sends requests as a program without the client does.</summary>
public sealed class Http(HttpClient http)
{
    /// <returns>The body of a success.</returns>
    /// <exception cref="ProblemException">The answer is an error.</exception>
    public async Task<string> SendAsync(HttpMethod method, string path, string? json = null)
    {
        var ending = TestContext.Current.CancellationToken;
        using var request = new HttpRequestMessage(method, path);
        if (json is not null)
            request.Content = new StringContent(
                json,
                new System.Net.Http.Headers.MediaTypeHeaderValue("application/json")
            );
        using var response = await http.SendAsync(request, ending);
        var body = await response.Content.ReadAsStringAsync(ending);
        return response.IsSuccessStatusCode ? body : throw new ProblemException(body);
    }
}

/// <summary>Types command lines.</summary>
public sealed class Command(User user)
{
    /// <returns>The output of a success.</returns>
    /// <exception cref="ExitException">The exit code is not 0.</exception>
    public async Task<string> RunAsync(string[] args, string input = "")
    {
        var run = await user.Piping(input).RunAsync(args);
        return run.ExitCode == 0 ? run.Text : throw new ExitException(run.ExitCode, run.Errors);
    }
}

/// <summary>Its message is a problem document.</summary>
public sealed class ProblemException(string document) : Exception(document);

public sealed class ExitException(int code, string errors) : Exception(errors)
{
    public int Code => code;
}
