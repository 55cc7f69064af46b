using GrainDb.Client.Http;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace GrainDb.Client;

/// <summary>Asks all endpoints at once whether they are ready.</summary>
internal sealed class ReadinessCheck(Transport transport) : IHealthCheck
{
    public TimeSpan Limit { get; set; } = TimeSpan.FromSeconds(2);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        var problems = new List<string>();
        var questions = await transport.AskEachAsync("/health/ready", Limit, cancellationToken);
        await foreach (var asked in Task.WhenEach(questions))
        {
            var (address, answer) = await asked;
            if (answer.Failure is not { } failure)
                return HealthCheckResult.Healthy($"{address} is ready.");
            problems.Add(answer.Status == default ? failure.Detail : $"{address} answered {(int)answer.Status}.");
        }

        return new(context.Registration.FailureStatus, $"No endpoint is ready. {string.Join(' ', problems)}");
    }
}
